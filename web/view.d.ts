// The types of what main.js gives to each view.

/** The signed-in person, and what their role permits. */
export type Me = Awaited<ReturnType<typeof import("./person.js").whoAmI>>;

/** Filters by the names that the API uses. Those that are not set are left out. */
export type Filters = Record<string, string>;

export interface ViewParts {
    root: HTMLElement;
    /** The segments of the address after the view's name. */
    rest: string[];
    query: URLSearchParams;
    me: Me;
    /** It is aborted when the person leaves the view. */
    signal: AbortSignal;
}

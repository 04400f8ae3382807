// A scrolling list of any length, of which only three blocks of items are in the document.
//
// Invariant: the item at the upper edge stays where it is while blocks come, go and are measured.

import { el } from "../dom.js";

/** Items of a block: enough to fill the highest viewport. */
export const BLOCK = 50;
/** Browsers cut off elements from 17 million pixels on. */
const HEIGHT_PX_MAX = 8_000_000;
const BLOCK_PX_USUAL = 2_000;

export class Windowed {
    /**
     * `draw(block)` returns its element, in which every item has the class `item`, or null while
     * it is being read: call `update` then. `moved(first, last)` is told the visible items, from 0.
     */
    constructor({ total, start, label, header, draw, moved }) {
        const blocks = Math.ceil(total / BLOCK);
        Object.assign(this, { total, blocks, draw, moved, usual: null, target: start > 0 ? start : null });
        this.heights = new Map();
        this.shown = new Map();
        this.body = el("div");
        this.header = header;
        this.node = el("div", {
            id: "records", class: blocks > 1 ? "window scrolls" : "window", role: "region", "aria-label": label,
            tabindex: blocks > 1 ? "0" : "-1", onscroll: () => this.update(),
            onkeydown: (event) => this.jump(event),
        }, header, this.body);
        this.place(Math.floor(start / BLOCK));
        // Also runs once the list is in the document.
        new ResizeObserver(() => requestAnimationFrame(() => this.update())).observe(this.node);
    }

    /** Scrolls to an item, from 0. */
    goTo(item) {
        this.target = Math.max(0, Math.min(item, this.total - 1));
        this.update();
    }

    /** The browser's own Home and End aim at a height that changes while blocks are measured. */
    jump(event) {
        const item = { Home: 0, End: this.total - 1 }[event.key];
        if (item === undefined || event.target !== this.node || this.blocks === 1) return;
        event.preventDefault();
        this.goTo(item);
    }

    update() {
        const { node, target } = this;
        if (!node.isConnected) return;
        const top = node.scrollTop;
        const isAtEnd = top > 0 && top + node.clientHeight >= node.scrollHeight - 1;
        this.measure();
        const [block, offset] = target === null ? this.locate(top) : [Math.floor(target / BLOCK), 0];
        this.place(block);
        this.measure();
        const numbers = Array.from(this.shown.keys());
        this.body.style.paddingTop = `${this.span(0, Math.min(...numbers))}px`;
        this.body.style.paddingBottom = `${this.span(Math.max(...numbers) + 1, this.blocks)}px`;
        const wanted = isAtEnd && target === null ? node.scrollHeight - node.clientHeight
            : this.span(0, block) + Math.min(offset, this.height(block) - 1);
        // Setting it ends the momentum of a swipe.
        if (Math.abs(wanted - node.scrollTop) > 1) node.scrollTop = wanted;
        const item = target !== null && this.items(block)[target % BLOCK];
        if (item) {
            node.scrollTop += item.getBoundingClientRect().top - this.edge();
            this.target = null;
        }
        this.report();
    }

    /** Draws a block and its neighbours, and removes the others. */
    place(middle) {
        const wanted = [middle - 1, middle, middle + 1].filter((block) => block >= 0 && block < this.blocks);
        for (const [block, old] of this.shown) {
            if (wanted.includes(block)) continue;
            if (old.contains(document.activeElement)) this.node.focus({ preventScroll: true });
            old.remove();
            this.shown.delete(block);
        }
        for (const block of wanted) {
            const old = this.shown.get(block);
            if (old && !isWaiting(old)) continue;
            const made = this.draw(block) ?? old ?? el("div", { class: "waiting" }, el("p", null, "Loading …"));
            if (isWaiting(made)) made.style.height = `${this.height(block)}px`;
            if (made === old) continue;
            const next = wanted.find((other) => other > block && this.shown.has(other));
            old?.remove();
            this.body.insertBefore(made, this.shown.get(next) ?? null);
            this.shown.set(block, made);
        }
    }

    measure() {
        for (const [block, drawn] of this.shown) {
            const { height } = drawn.getBoundingClientRect();
            this.heights.set(block, height);
            if (isWaiting(drawn)) continue;
            this.usual ??= Math.min(height * BLOCK / this.items(block).length, HEIGHT_PX_MAX / this.blocks);
        }
    }

    height(block) {
        const share = Math.min(1, this.total / BLOCK - block);
        return this.heights.get(block) ?? share * (this.usual ?? BLOCK_PX_USUAL);
    }

    span(from, to) {
        let sum = 0;
        for (let block = from; block < to; block += 1) sum += this.height(block);
        return sum;
    }

    /** The block at a distance from the top, and the distance within it. */
    locate(top) {
        let block = 0, offset = top;
        for (; block < this.blocks - 1 && offset >= this.height(block); block += 1) offset -= this.height(block);
        return [block, offset];
    }

    items(block) {
        return this.shown.get(block)?.querySelectorAll(".item") ?? [];
    }

    /** Where the items begin on the screen, below the header. */
    edge() {
        return this.node.getBoundingClientRect().top + this.node.clientTop + (this.header?.offsetHeight ?? 0);
    }

    report() {
        const [top, { bottom }] = [this.edge(), this.node.getBoundingClientRect()];
        const visible = [];
        for (const block of this.shown.keys()) {
            this.items(block).forEach((item, at) => {
                const box = item.getBoundingClientRect();
                if (box.bottom > top + 2 && box.top < bottom) visible.push(block * BLOCK + at);
            });
        }
        if (visible.length > 0) this.moved(Math.min(...visible), Math.max(...visible));
    }
}

const isWaiting = (node) => node.classList.contains("waiting");

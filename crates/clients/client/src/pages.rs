//! Lists whose rows are selected or joined, and then printed as the gate sent them.

use serde_json::Value;

use crate::answer::TypedBody;

/// An answer that contains a list of rows.
pub trait Page {
    /// The type of one row.
    type Row;
    /// The name of the list in JSON.
    const LIST: &str;

    /// Returns the list.
    fn rows(&mut self) -> &mut Vec<Self::Row>;
}

macro_rules! pages {
    ($($page:ident.$list:ident: $row:ident,)*) => {$(
        impl Page for api::$page {
            type Row = api::$row;
            const LIST: &str = stringify!($list);

            fn rows(&mut self) -> &mut Vec<Self::Row> {
                &mut self.$list
            }
        }
    )*};
}

pages! {
    AuditTrail.events: AuditEvent,
    BudgetList.budgets: Budget,
    ChannelList.channels: ListedChannel,
    DestinationList.destinations: ListedDestination,
    GroupList.groups: Group,
    IntentList.intents: ListedIntent,
    Queue.groups: QueueGroup,
    QueueIntents.intents: QueueIntent,
    SinkList.sinks: ListedSink,
    TopAgents.agents: TopAgent,
}

impl<P: Page> TypedBody<P> {
    /// Removes the rows, and returns each with its JSON.
    pub fn take_rows(&mut self) -> Vec<TypedBody<P::Row>> {
        let bodies = self.body.get_mut(P::LIST).and_then(Value::as_array_mut);
        let bodies = bodies.map(std::mem::take).unwrap_or_default();
        self.data
            .rows()
            .drain(..)
            .zip(bodies)
            .map(|(data, body)| TypedBody { data, body })
            .collect()
    }

    /// Replaces the rows.
    pub fn set_rows(&mut self, rows: Vec<TypedBody<P::Row>>) {
        let (data, bodies) = rows.into_iter().map(|row| (row.data, row.body)).unzip();
        *self.data.rows() = data;
        self.body[P::LIST] = Value::Array(bodies);
    }
}

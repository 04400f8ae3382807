//! Pipelines: steps whose statements are all sent before the first answer is awaited.
//!
//! A step must send its statements when it is first polled. After an error the server refuses every
//! later statement of the transaction, so only the first error means anything.
//! Invariant: steps are sent in their order, and the error is that of the earliest step.

use futures::future::{maybe_done, try_join};
use futures::stream::FuturesOrdered;
use futures::{FutureExt as _, TryStreamExt as _};

/// Runs two or more steps in one round trip, and returns their results as a tuple.
macro_rules! pipeline {
    ($($step:expr),+ $(,)?) => { pipeline!(@name [] [a b c d e f g h] $($step,)+) };
    // Gives each step a name for its result.
    (@name [$($named:tt)*] [$name:ident $($free:ident)*] $step:expr, $($rest:expr,)*) => {
        pipeline!(@name [$($named)* ($name $step)] [$($free)*] $($rest,)*)
    };
    (@name [$(($name:ident $step:expr))*] [$($free:ident)*]) => {
        async {
            let nested = pipeline!(@steps $($step,)*).await;
            nested.map(|pipeline!(@results $($name)*)| ($($name,)*))
        }
    };
    (@steps $last:expr,) => { $last };
    (@steps $first:expr, $($rest:expr,)+) => {
        $crate::connectors::postgres::pipeline::both($first, pipeline!(@steps $($rest,)+))
    };
    (@results $last:ident) => { $last };
    (@results $first:ident $($rest:ident)+) => { ($first, pipeline!(@results $($rest)+)) };
}

pub(super) use pipeline;

/// Runs two steps. An error of the second waits for the result of the first.
pub(super) fn both<A, B, E>(
    first: impl Future<Output = Result<A, E>>,
    second: impl Future<Output = Result<B, E>>,
) -> impl Future<Output = Result<(A, B), E>> {
    let (first, second) = (Box::pin(first), Box::pin(second));
    async move {
        let (first, second) = try_join(first, async { Ok(second.await) }).await?;
        Ok((first, second?))
    }
}

/// Runs any number of steps of one kind.
pub(super) async fn each<T, E>(
    steps: Vec<impl Future<Output = Result<T, E>>>,
) -> Result<Vec<T>, E> {
    let mut sent = FuturesOrdered::new();
    for step in steps {
        // The set itself may return before it has polled all of its futures.
        let mut step = Box::pin(maybe_done(step));
        step.as_mut().now_or_never();
        sent.push_back(async move {
            step.as_mut().await;
            step.as_mut().take_output().expect("the step has ended")
        });
    }
    sent.try_collect().await
}

/// Runs a step if there is one.
pub(super) async fn maybe<T, E>(
    step: Option<impl Future<Output = Result<T, E>>>,
) -> Result<Option<T>, E> {
    match step {
        Some(step) => step.await.map(Some),
        None => Ok(None),
    }
}

#[cfg(test)]
mod tests {
    use parking_lot::Mutex;
    use tokio::task::yield_now;

    use super::*;

    /// Sends at once, and is answered after this many turns of the runtime.
    async fn step(sent: &Mutex<Vec<u32>>, number: u32, turns: u32) -> Result<u32, u32> {
        sent.lock().push(number);
        for _ in 0..turns {
            yield_now().await;
        }
        if number.is_multiple_of(100) { Err(number) } else { Ok(number) }
    }

    #[tokio::test]
    async fn steps_are_sent_in_order_even_if_some_are_answered_at_once() {
        let sent = &Mutex::new(Vec::new());
        let many = each((2..99).map(|number| step(sent, number, number % 3)).collect());
        let results = pipeline!(step(sent, 1, 5), many, step(sent, 99, 0)).await;
        assert_eq!(results, Ok((1, (2..99).collect(), 99)));
        assert_eq!(*sent.lock(), Vec::from_iter(1..=99));
    }

    #[tokio::test]
    async fn the_error_is_that_of_the_earliest_step() {
        let sent = &Mutex::new(Vec::new());
        let failing = || vec![step(sent, 1, 9), step(sent, 100, 5), step(sent, 200, 0)];
        assert_eq!(each(failing()).await, Err(100));
        assert_eq!(pipeline!(each(failing()), step(sent, 300, 0)).await, Err(100));
    }
}

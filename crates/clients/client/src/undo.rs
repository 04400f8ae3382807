//! Planning, starting and following undos.

use std::time::Duration;

use crate::answer::TypedBody;
use crate::error::Error;
use crate::request::Request;
use crate::send::Client;

/// A node may have to read many intents, and their records at the targets.
const PATIENCE: Duration = Duration::from_secs(60);

impl Client {
    /// Shows what undoing a selection would do.
    ///
    /// # Errors
    /// [`Error`] if the gate refuses or does not answer; so for every function here.
    pub async fn plan_undo(
        &self,
        request: &api::UndoPlanRequest,
    ) -> Result<TypedBody<api::UndoPlan>, Error> {
        self.fetch(Request::post(&["v1", "undos", "plan"], request).patience(PATIENCE)).await
    }

    /// Starts an undo, which is then held for approval.
    ///
    /// # Errors
    /// See [`Client::plan_undo`].
    pub async fn start_undo(
        &self,
        request: &api::UndoRequest,
    ) -> Result<TypedBody<api::Undo>, Error> {
        self.fetch(Request::post(&["v1", "undos"], request).patience(PATIENCE)).await
    }

    /// Reads the progress of an undo, with up to `limit` of the items that it has not restored.
    ///
    /// # Errors
    /// See [`Client::plan_undo`].
    pub async fn undo(&self, id: &str, limit: u64) -> Result<TypedBody<api::Undo>, Error> {
        self.fetch(Request::get(&["v1", "undos", id]).query("limit", limit.to_string())).await
    }

    /// Compares the plan of an undo with the current values.
    ///
    /// # Errors
    /// See [`Client::plan_undo`].
    pub async fn undo_plan(&self, id: &str, limit: u64) -> Result<TypedBody<api::UndoPlan>, Error> {
        self.fetch(Request::get(&["v1", "undos", id, "plan"]).query("limit", limit.to_string()))
            .await
    }
}

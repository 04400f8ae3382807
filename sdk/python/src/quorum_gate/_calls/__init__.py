"""The steps of a guarded call at the gate, which `_attempt` and `_run` put together."""

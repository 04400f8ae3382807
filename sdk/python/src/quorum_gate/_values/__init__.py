"""The way between Python values and payloads: parameters, revisions, arrays and model fields."""

# This document uses every key of the schema.
{members: [rita], claims: [sales], claims_max_age: 7d}

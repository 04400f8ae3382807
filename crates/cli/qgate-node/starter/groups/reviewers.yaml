## Policies refer to this group by the name of its file.
## To use it, register its members as reviewers, and uncomment the line with one #.
# members: [alice, bob]

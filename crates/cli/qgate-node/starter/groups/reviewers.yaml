## Policies refer to this group by the name of its file.
## To use it, add its members with `qgate person add`, and uncomment the line with one #.
# members: [alice, bob]

"""Stands for a server that fork.py starts: hands over its standard streams, and waits for its end.

relay.py DIRECTORY
"""

import os
import socket
import sys

os.chdir(sys.argv[1])
with socket.socket(socket.AF_UNIX) as connection:
    connection.connect("fork.socket")
    socket.send_fds(connection, [b"."], [0, 1, 2])
    connection.recv(1)

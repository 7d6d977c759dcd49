"""Shared test helpers: rings of real nodes, clients, free ports, and functions that wait for a condition.

CTest and `./dev` put the repository and client/python on PYTHONPATH. To run a test file by hand, do the same:

    PYTHONPATH=$PWD:$PWD/client/python /usr/bin/python3 tests/programs/aneld/lifecycle_test.py
"""

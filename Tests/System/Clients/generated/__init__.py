"""The parts of test_generated_clients.py. Each language has two programs, which use nothing but
the generated client:

    tour URL TOKEN ADDRESS…   forms a cluster of four blank nodes, and makes the common changes
    replay FILE               makes the calls that the file lists, and prints what it has decoded
"""

"""`kube-ha status`: `collect.py` gathers observations, `assess.py` turns them into a report, `show.py` prints it."""

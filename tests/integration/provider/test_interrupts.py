"""Ctrl-C and an engine that ends its plugins come together: however many signals there are, a process ends."""

import signal
import subprocess
import sys
import time

ENDS = """
from kube_ha.local.provider.interrupts import Interrupts
interrupts = Interrupts()
print("ready", flush=True)
while not interrupts.wait(0.001):
    pass
print("ends in order", flush=True)
"""
RUNS = 20


def test_signals_that_come_in_the_middle_of_each_other_end_it_in_order() -> None:
    for _ in range(RUNS):
        with subprocess.Popen([sys.executable, "-c", ENDS], stdout=subprocess.PIPE, text=True) as process:
            assert process.stdout
            assert process.stdout.readline() == "ready\n"
            deadline = time.monotonic() + 10
            while process.poll() is None:
                assert time.monotonic() < deadline, "it waits for ever"
                process.send_signal(signal.SIGINT)
                process.send_signal(signal.SIGTERM)
            assert process.stdout.read() == "ends in order\n"

"""The Pulumi program for all stacks. Each stack's file in stacks/ defines what the program creates."""

from kube_ha import startup

startup.tune_interpreter()

from kube_ha.program import run  # noqa: E402 - must come after the tuning

run()

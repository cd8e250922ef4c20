#!/usr/bin/env bash
# Runs a command on the CPU time that other programs leave unused. It must be the only command of its session (setsid).
set -euo pipefail
# With autogroups, Linux first divides the CPU between sessions, and the priority of a process counts only within its session.
if [[ -w /proc/self/autogroup ]]; then echo 19 >/proc/self/autogroup; fi
exec chrt --idle 0 "$@"

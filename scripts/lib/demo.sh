#!/bin/bash
# Provides the functions with which the demonstrations of `make run` print and check their steps.
# Source this file.
if [ -t 1 ]; then
  bold=$'\e[1m' dim=$'\e[2m' green=$'\e[32m' red=$'\e[31m' plain=$'\e[0m'
else
  bold='' dim='' green='' red='' plain=''
fi
say() { printf '\n%s%s%s\n' "$bold" "$*" "$plain"; }
fail() { printf '%s%s: %s%s\n' "$red" "${0##*/}" "$*" "$plain" >&2; exit 1; }
passed() { printf '  %sok%s  %s\n' "$green" "$plain" "$*"; }
# Prints a command as a user would type it.
typed() { printf '  %s$ %s%s\n' "$dim" "$*" "$plain"; }
# Prints the command, then runs it.
show() { typed "$@"; "$@"; }
expect() {  # WHAT WANTED FOUND
  [ "$2" = "$3" ] || fail "$1: expected '$2', found '$3'"
  passed "$1: $3"
}

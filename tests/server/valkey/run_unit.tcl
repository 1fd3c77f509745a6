# Runs one unit of Valkey's test suite against a running server. scripts/check/check-valkey-suite calls
# this file in a copy of the suite.
#
#   tclsh run_unit.tcl UNIT PORT SKIP_LIST ONLY_PATTERN COUNTS_FILE
#
# The suite's own runner stops at the first error outside a test and waits forever for a missing
# reply. This file therefore loads only the suite's procedures, and replaces those that run tests.

namespace eval runner {
    lassign $::argv unit port skip_list only counts_file
    array set counts {passed 0 failed 0 listed 0 tagged 0}
    set timeout [expr {[info exists ::env(BEACHDB_TEST_TIMEOUT)] ? $::env(BEACHDB_TEST_TIMEOUT) : 120}]
    set verbose [info exists ::env(BEACHDB_VERBOSE)]
    set folder [file dirname [info script]]
    set deadline 0
    set patterns {}
}

proc runner::read_file {path} {
    set file [open $path]
    try { return [read $file] } finally { close $file }
}

# Load the suite's procedures without its main program, which is the last statement of the file.
set argv {}
set helper [runner::read_file tests/test_helper.tcl]
eval [string range $helper 0 [string last "\nif \{\$::client\}" $helper]]
source $runner::folder/connections.tcl

set ::external 1
set ::port $runner::port
set ::ignoreencoding 1
set ::ignoredigest 1
set ::no_latency 1
set ::denytags {needs:debug needs:pfdebug needs:repl needs:config-maxmemory}
set ::test_server_fd {}

proc runner::load_skip_list {} {
    if {![file exists $runner::skip_list]} return
    foreach line [split [read_file $runner::skip_list] "\n"] {
        if {$line eq "" || [string index $line 0] eq "#"} continue
        if {![regexp {^(.+?) \| (.+)$} $line -> pattern]} {
            error "$runner::skip_list: expected 'pattern | reason', but found: $line"
        }
        dict set runner::patterns $pattern 0
    }
}

# Returns whether a name matches a pattern, in which only * is special.
proc runner::matches {pattern name} {
    string match [string map {\\ \\\\ [ \\[ ] \\] ? \\?} $pattern] $name
}

proc runner::is_listed {name} {
    set listed 0
    foreach pattern [dict keys $runner::patterns] {
        if {[matches $pattern $name]} {
            dict set runner::patterns $pattern 1
            set listed 1
        }
    }
    return $listed
}

# Counts a result. The counts are saved at once, so that they survive if the process is killed.
proc runner::record {result name {message ""}} {
    variable counts
    incr counts($result)
    if {$result eq "failed"} {
        regsub {^assertion:} $message {} message
        regsub { \(context: .*} $message {} message
        regsub -all {[^ -~\n]} [string range $message 0 600] ? message
        puts "FAILED $runner::unit: $name\n    [string map {"\n" "\n    "} $message]"
    } elseif {$runner::verbose} {
        puts "$result $runner::unit: $name $message"
    }
    flush stdout
    set file [open $runner::counts_file w]
    puts $file "$counts(passed) $counts(failed) $counts(listed) $counts(tagged)"
    close $file
}

proc runner::restart_timer {} {
    set runner::deadline [expr {[clock seconds] + $runner::timeout}]
}

# Counts the tests that are written in a block which is skipped as a whole.
proc runner::skip_block {code} {
    foreach {-> name} [regexp -all -inline -line {^\s*test\s+(.*)$} $code] { record tagged $name }
}

# Runs a block one statement at a time, so that a failed statement does not end the block.
proc runner::run_block {level code} {
    set statement ""
    foreach line [split $code "\n"] {
        append statement $line "\n"
        if {![info complete $statement]} continue
        restart_timer
        set status [catch {uplevel #$level $statement} message]
        if {$status == 2} return
        if {$status == 1} {
            set name "outside a test: [lindex [split [string trim $statement] "\n"] 0]"
            if {[is_listed $name]} { record listed $name } else { record failed $name $message }
            recover [snapshot]
        }
        set statement ""
    }
}

proc send_data_packet {fd status data {elapsed 0}} {
    if {$status eq "err"} { runner::record failed $::cur_test $data }
    if {$status eq "ok"} { runner::record passed $data }
}

proc test {name code {expected undefined} {tags {}}} {
    if {$runner::only ne "" && ![runner::matches *$runner::only* $name]} return
    if {[runner::needs_only_debug_switches $code]} {
        set tags [lsearch -all -inline -not -exact $tags needs:debug]
    }
    if {![tags_acceptable [concat $::tags $tags] reason]} { return [runner::record tagged $name] }
    if {[runner::is_listed $name]} { return [runner::record listed $name] }

    set ::cur_test $name
    set before [runner::snapshot]
    set start [clock milliseconds]
    runner::restart_timer
    set status [catch {uplevel 1 $code} result]
    runner::restart_timer
    if {$status != 0 && [string match skipped:* $result]} {
        runner::record tagged $name
    } elseif {$status != 0} {
        runner::record failed $name $result
        runner::recover $before
    } elseif {$expected eq "undefined" || $expected eq $result || [string match $expected $result]} {
        runner::record passed $name "([expr {[clock milliseconds] - $start}] ms)"
    } else {
        runner::record failed $name "Expected '$result' to match '$expected'"
    }
}

proc tags {tags code} {
    set outer $::tags
    set ::tags [concat $::tags [string map {\" ""} $tags]]
    try {
        if {![tags_acceptable $::tags reason]} { return [runner::skip_block $code] }
        runner::run_block [expr {[info level] - 1}] $code
    } finally {
        set ::tags $outer
    }
}

proc start_server {options code} {
    set options [dict merge {tags {} overrides {}} $options]
    set outer $::tags
    set ::tags [concat $::tags [string map {\" ""} [dict get $options tags]]]
    # The suite excludes all of pubsubshard from external servers, but only its replication tests
    # need servers of their own.
    if {$runner::unit eq "pubsubshard" && ![string match *replicaof* $code]} {
        set ::tags [lsearch -all -inline -not -exact $::tags external:skip]
    }
    if {![tags_acceptable $::tags reason]} {
        set ::tags $outer
        return [runner::skip_block $code]
    }
    # The unit defines its own procedures before its first block, so they can only be replaced here.
    if {$runner::unit eq "hashexpire"} { uplevel #0 [list source $runner::folder/hashexpire.tcl] }
    runner::restart_timer
    lappend ::servers [dict create host $::host port $::port config [list port $::port]]
    try {
        reconnect
        r flushall
        r function flush
        foreach {name value} [dict get $options overrides] {
            runner::run_block 0 [list r config set $name $value]
        }
        runner::run_block [expr {[info level] - 1}] $code
    } finally {
        catch {r close}
        set ::servers [lrange $::servers 0 end-1]
        set ::tags $outer
    }
}

# An unoptimized server on a busy machine needs more time than the suite allows.
rename wait_for_condition runner::wait_for_condition
proc wait_for_condition {tries args} {
    tailcall runner::wait_for_condition [expr {$tries * 3}] {*}$args
}

runner::load_skip_list
set ::curfile tests/unit/$runner::unit.tcl
set ::tags {}
if {[catch {source $::curfile} message]} {
    runner::record failed "the unit ended early" $::errorInfo
} elseif {$runner::only eq ""} {
    dict for {pattern used} $runner::patterns {
        if {!$used} { puts "note: no test of $runner::unit matches the listed pattern '$pattern'" }
    }
}

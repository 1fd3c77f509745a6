# Adapts the suite's client for run_unit.tcl: it adds timeouts, repairs the connections after a
# failed test, and ignores the statements that only tune Valkey's internal data structures.

namespace eval runner {
    # These options are stored here instead of being sent. The values are Valkey's defaults.
    array set tuning {
        hash-max-listpack-entries 128   hash-max-listpack-value 64
        list-max-listpack-size -2       list-compress-depth 0
        set-max-intset-entries 512      set-max-listpack-entries 128   set-max-listpack-value 64
        zset-max-listpack-entries 128   zset-max-listpack-value 64
        stream-node-max-entries 100     stream-node-max-bytes 4096
        hll-sparse-max-bytes 3000       sanitize-dump-payload no
        lazyfree-lazy-server-del yes    lazyfree-lazy-user-del yes     lazyfree-lazy-expire yes
        min-string-size-avoid-copy-reply 16384   min-string-size-avoid-copy-reply-threaded 65536
        hz 10   save {}   rdb-key-save-delay 0
    }
    # These subcommands of DEBUG only change how Valkey works internally.
    set debug_switches {
        dict-resizing hashtable-can-abort-shrink log pause-cron quicklist-packed-threshold
        set-active-expire set-disable-deny-scripts
    }
}

# Returns whether a test uses DEBUG, but only for the switches that are ignored.
proc runner::needs_only_debug_switches {code} {
    set uses [regexp -all -inline -nocase {debug[ _]+([a-z-]+)} $code]
    foreach {-> subcommand} $uses {
        if {[string tolower $subcommand] ni $runner::debug_switches} { return 0 }
    }
    # Some tests that read the replication stream have only the tag needs:debug.
    expr {[llength $uses] > 0 && ![string match *replication_stream* $code]}
}

rename ::valkey::__dispatch__raw__ ::valkey::send_command
proc ::valkey::__dispatch__raw__ {id method argv} {
    if {[clock seconds] > $runner::deadline && $method ne "close"} {
        error "the test took more than $runner::timeout seconds (see BEACHDB_TEST_TIMEOUT)"
    }
    set command [string tolower $method]
    if {$command eq "config" || $command eq "debug"} {
        set subcommand [string tolower [lindex $argv 0]]
        set option [string map {ziplist listpack} [string tolower [lindex $argv 1]]]
        set ignored [expr {$command eq "debug" && $subcommand in $runner::debug_switches}]
        if {$command eq "config" && [info exists runner::tuning($option)]} {
            if {$subcommand eq "get"} { return [list [lindex $argv 1] $runner::tuning($option)] }
            set runner::tuning($option) [lindex $argv 2]
            set ignored 1
        }
        # ECHO gives the expected reply, also in a pipeline or a transaction.
        if {$ignored} { tailcall send_command $id echo OK }
    }
    tailcall send_command $id $method $argv
}

# Waits for a reply for a quarter of the test's timeout, and then reads its next line.
rename ::valkey::valkey_safe_gets ::valkey::read_line_without_timeout
proc ::valkey::valkey_safe_gets {fd} {
    if {[chan pending input $fd] == 0 && [fconfigure $fd -blocking]} {
        set timer [after [expr {$runner::timeout * 250}] {set ::runner::readable 0}]
        fileevent $fd readable {set ::runner::readable 1}
        vwait ::runner::readable
        fileevent $fd readable {}
        after cancel $timer
        if {!$::runner::readable} { error "no reply within [expr {$runner::timeout / 4}] seconds" }
    }
    read_line_without_timeout $fd
}

proc runner::main_client_id {} {
    regexp -inline {\d+$} [srv client]
}

# Returns the state that `recover` restores.
proc runner::snapshot {} {
    set state [dict create last_id $::valkey::id resp3 0 readraw 0]
    if {[llength $::servers] > 0 && [info exists ::valkey::fd([set id [main_client_id]])]} {
        dict set state resp3 $::valkey::testing_resp3($id)
        dict set state readraw $::valkey::readraw($id)
    }
    return $state
}

# Closes the connections that a failed test opened, and replaces the main connection, which may be
# blocked, subscribed or inside a transaction.
proc runner::recover {state} {
    restart_timer
    foreach id [array names ::valkey::fd] {
        if {$id > [dict get $state last_id]} { ::valkey::valkeyHandle$id close }
    }
    if {[llength $::servers] == 0} return
    catch {r close}
    lset ::servers end [dict remove [lindex $::servers end] client]
    if {[catch reconnect message]} {
        record failed "the unit ended early" "cannot connect to the server: $message"
        exit 1
    }
    if {[dict get $state resp3]} { r hello 3 }
    r readraw [dict get $state readraw]
}

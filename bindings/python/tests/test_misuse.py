"""Checks that misuse within one thread, forks and exits raise exceptions instead of crashing the interpreter."""

import array
import asyncio
import contextlib
import copy
import gc
import inspect
import itertools
import os
import pickle

import beachdb
from support import DatabaseTest


def methods_of(handle):
    """Returns the public methods of `handle`, and those of the mapping protocol."""
    protocol = {"__getitem__", "__setitem__", "__delitem__", "__contains__"}
    return {
        name: method
        for name, method in inspect.getmembers(handle, callable)
        if not name.startswith("_") or name in protocol
    }


class LifetimeTest(DatabaseTest):
    def test_every_call_after_close_raises_closed_error(self):
        self.fill(100)
        db, snapshot, batch = self.db, self.db.snapshot(), self.db.batch()
        keyspace, txn = db.keyspace("a"), db.transaction()
        unused, started = db.scan(), db.scan()
        next(started), next(started)  # The buffer still holds a record.
        batch.put(b"k", b"v")
        db.close()
        key, path = b"000001", self.root / "other"
        arguments = {
            "backup": [path], "checkpoint": [path], "compare_and_set": [key, None, b""], "delete_range": [b"a", b"b"],
            "get_many": [[key]], "put": [key, b""], "__setitem__": [key, b""], "setdefault": [key, b""],
            "set_change_retention": [1], "add": [key], "append": [key, b""], "keyspace": ["a"], "transact": [len],
            "transact_async": [len], "update": [{key: b""}],
        }  # fmt: skip
        for name in "get", "pop", "delete", "explain", "expires_at", "__getitem__", "__delitem__", "__contains__":
            arguments[name] = [key]
        exempt = {"close", "rollback", "attempts", "attempts_async", "batch", "keys", "values", "items"}
        traces = {"explain", "explain_scan", "change_position"}
        for handle in db, snapshot, keyspace, txn:
            for name, method in methods_of(handle).items():
                if name not in exempt and not (handle is txn and name in traces):
                    with self.subTest(name), self.assertRaises(beachdb.ClosedError):
                        if inspect.iscoroutine(result := method(*arguments.get(name, []))):
                            asyncio.run(result)
        for call in unused.__next__, started.__next__, batch.commit, lambda: batch.require_unchanged(key, snapshot):
            self.assertRaises(beachdb.ClosedError, call)
        for handle in db, snapshot, started:
            handle.close()
        self.assertTrue(db.closed)
        self.assertEqual(len(self.open(self.path)), 100)

    def test_closing_a_snapshot_or_an_iterator_frees_it(self):
        self.fill(10)
        with self.db.snapshot() as snapshot, snapshot.scan() as scan:
            survivor = iter(snapshot)
            self.assertEqual([self.db.stats()[name] for name in ("snapshots", "iterators")], [1, 2])
        self.assertRaises(beachdb.ClosedError, snapshot.get, b"k")
        self.assertRaises(beachdb.ClosedError, next, scan)
        self.assertEqual(len(list(survivor)), 10)
        self.assertEqual([self.db.stats()[name] for name in ("snapshots", "iterators")], [0, 0])

    def test_the_last_handle_keeps_the_database_open_and_then_closes_it(self):
        items = self.fill(100)
        self.db.close()
        scan = beachdb.open(self.path).snapshot().scan()
        self.assertEqual(list(scan), items)
        self.assertRaises(beachdb.BusyError, beachdb.open, self.path)
        del scan
        self.open(self.path)

    def test_an_argument_may_close_the_database(self):
        def keys():
            yield b"k"
            self.db.close()

        self.assertRaises(beachdb.ClosedError, self.db.get_many, keys())

    def test_the_garbage_collector_may_close_the_database_during_a_call(self):
        self.fill(10)
        self.db.set_change_retention(1 << 20)
        position = self.db.change_position()
        self.db.update({b"a": b"1", b"b": b"2"})
        self.db.close()
        self.addCleanup(gc.set_threshold, *gc.get_threshold())
        interrupted = 0
        for collections in range(12):
            db = self.open(self.path)
            countdown = itertools.count(collections, -1)
            gc.callbacks.append(lambda *_, db=db, countdown=countdown: next(countdown) == 0 and db.close())
            gc.set_threshold(1)
            try:
                kept = [db.get_many([b"a", b"b"]), list(db.scan()), list(db.changes(position, timeout=0))]
                self.assertEqual([len(results) for results in kept], [2, 12, 1])
            except beachdb.ClosedError:
                interrupted += 1
            finally:
                gc.callbacks.pop()
            db.close()
        self.assertGreater(interrupted, 0)


class ArgumentTest(DatabaseTest):
    def test_no_combination_of_wrong_arguments_crashes(self):
        released = memoryview(b"abc")
        released.release()
        wrong = [None, "text", -1, 2**70, float("nan"), [None], released, b"", b"k" * 70_000, object(), b"k"]
        self.enterContext(contextlib.chdir(self.root))
        for handle in self.db, self.db.snapshot(), self.db.batch(), self.db.keyspace("a"), self.db.transaction():
            for name, method in methods_of(handle).items():
                if name in {"close", "backup", "checkpoint", "compact"}:
                    continue  # These methods are slow if an argument happens to be valid.
                for count in 1, 2, 3:
                    for arguments in itertools.product(wrong if count < 3 else wrong[-3:], repeat=count):
                        with contextlib.suppress(TypeError, ValueError, KeyError, beachdb.Error):
                            method(*arguments)
        self.assertEqual(self.db.verify(), [])

    def test_errors_name_the_argument_and_the_remedy(self):
        self.assertRaisesRegex(TypeError, r"key must be bytes.*not str.*\.encode\(\)", self.db.get, "k")
        self.assertRaisesRegex(TypeError, "value must be bytes.*not NoneType", self.db.put, b"k", None)
        self.assertRaisesRegex(TypeError, "prefix must be bytes.*not int", self.db.scan, prefix=3)
        self.assertRaisesRegex(ValueError, "limit is -1", self.db.scan, limit=-1)
        self.assertRaisesRegex(beachdb.InvalidArgumentError, "key", self.db.put, b"", b"v")
        self.assertRaisesRegex(TypeError, "snapshot must be", self.db.batch().require_unchanged, b"k", self.db)
        foreign = self.open(self.root / "other").snapshot()
        self.assertRaisesRegex(ValueError, "another database", self.db.batch().require_unchanged, b"k", foreign)

    def test_any_buffer_is_stored_as_its_bytes(self):
        for value in memoryview(b"abcdef")[::-2], array.array("I", [1, 2]):
            self.db[b"k"] = value
            self.assertEqual(self.db[b"k"], value.tobytes())

    def test_an_iterator_cannot_be_created_or_copied_directly(self):
        self.assertRaises(TypeError, beachdb.Scan)
        self.assertRaises(TypeError, next, beachdb.Scan.__new__(beachdb.Scan))
        self.assertRaises(TypeError, copy.copy, self.db.scan())
        self.assertRaises(TypeError, pickle.dumps, self.db)


class ProcessTest(DatabaseTest):
    WAITING_THREAD = """
            import beachdb, os, sys, threading
            db = beachdb.open("shared", sync=False)
            db.set_change_retention(1 << 20)
            db.update((b"%d" % i, b"v") for i in range(1000))
            snapshot, scan, feed = db.snapshot(), db.scan(), db.changes()
            txn = db.transaction()
            txn_scan = txn.scan()

            def repeat(work):
                started = threading.Event()
                def loop():
                    while True:
                        started.set()
                        work()
                threading.Thread(target=loop, daemon=True).start()
                started.wait()

            repeat(lambda: next(feed))
    """
    BUSY_THREADS = """
            repeat(lambda: db.put(b"k", b"v"))
            repeat(lambda: list(snapshot.scan()))
            repeat(lambda: txn.add(b"n") + len(txn))
    """

    def test_a_forked_child_gets_errors_and_leaves_the_parent_intact(self):
        # The allocator of the address sanitizer can deadlock in a child if another thread used it during the fork.
        sanitized = "asan" in os.environ.get("LD_PRELOAD", "")
        output = self.run_program(
            self.WAITING_THREAD
            + ("" if sanitized else self.BUSY_THREADS)
            + """
            for exit_child in os._exit, sys.exit:
                if (child := os.fork()) == 0:
                    calls = [lambda: db[b"1"], lambda: db.put(b"k", b""), scan.__next__, feed.__next__, snapshot.count]
                    for call in *calls, txn.clear, txn.commit, txn_scan.__next__, db.refresh:
                        try:
                            call()
                        except beachdb.ClosedError as error:
                            print("forked" in str(error), end=" ")
                    with beachdb.open("shared", read_only=True) as view:
                        print(view[b"1"], flush=True)
                    if exit_child is os._exit:
                        scan.close(), feed.close(), snapshot.close(), txn.rollback(), db.close()
                    del call, txn_scan, txn
                    exit_child(0)
                assert os.waitpid(child, 0)[1] == 0
            print(len(list(scan)), db.verify())
            """
        )
        self.assertEqual(output, ("True " * 9 + "b'v'\n") * 2 + "1000 []\n")

    def test_the_interpreter_exits_while_daemon_threads_use_the_database(self):
        self.run_program(
            self.WAITING_THREAD
            + self.BUSY_THREADS
            + """
            import time
            class CloseAtExit:
                def __del__(self, handles=(feed, scan, txn_scan, db), txn=txn, sleep=time.sleep):
                    sleep(0.1)  # lets the daemon threads return from their calls, and try to get the GIL
                    txn.rollback()
                    for handle in handles:
                        handle.close()
            sys.close_at_exit = CloseAtExit()
            db[b"last"] = b"write"
            """
        )
        self.assertEqual(self.open(self.root / "shared")[b"last"], b"write")

    def test_ctrl_c_interrupts_a_scan_that_runs_no_python_code(self):
        output = self.run_program("""
            import beachdb, collections, itertools, signal
            signal.signal(signal.SIGALRM, signal.default_int_handler)  # the handler of Ctrl-C, on a timer
            with beachdb.open("scanned", sync=False) as db:
                db[b"k"] = b"v"
                # Database.scan is Python code, so the endless series of scans uses the native method.
                scans = itertools.starmap(db._reader.keys, itertools.repeat((b"", None, None, None, False, 1)))
                try:
                    signal.setitimer(signal.ITIMER_REAL, 0.02)
                    collections.deque(itertools.chain.from_iterable(scans), maxlen=0)
                except KeyboardInterrupt:
                    print("interrupted")
        """)
        self.assertEqual(output, "interrupted\n")

    def test_writes_survive_an_exit_with_open_handles(self):
        for number, ending in enumerate(["pass", "os._exit(0)", "ctypes.pythonapi.Py_IncRef(ctypes.py_object(db))"]):
            self.run_program(f"""
                import atexit, beachdb, ctypes, os
                db = beachdb.open("left-open", sync=False)
                db[b"{number}"] = b"v"
                db.cycle = [db, db.scan(), db.snapshot(), db.batch(), db.transaction(), db.transaction().scan()]
                atexit.register(db.get, b"k")
                {ending}
            """)
        self.assertEqual(list(self.open(self.root / "left-open")), [b"0", b"1", b"2"])

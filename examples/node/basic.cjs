// A minimal Node.js program that opens a database, writes, reads and scans. It leaves its database
// in ./shells. It calls the C API through koffi (`npm install koffi`). If the dynamic loader cannot
// find the shared library, set BEACHDB_LIBRARY to its path.
//
// The calls block, like fs.readFileSync. In a server, run them in a worker thread.
const koffi = require("koffi");

const SONAME = "libbeachdb.so.0.1";
const lib = koffi.load(process.env.BEACHDB_LIBRARY ?? SONAME);

// Handles are opaque pointers; `_Out_ T**` is filled in by the call.
for (const name of ["t", "error_t", "options_t", "write_options_t", "read_options_t", "iterator_t"]) {
  koffi.opaque(`beachdb_${name}`);
}
koffi.opaque("beachdb_iterator_options_t");

const c = Object.fromEntries(
  [
    "int beachdb_error_code(const beachdb_error_t* error)",
    "const char* beachdb_error_to_string(const beachdb_error_t* error)",
    "void beachdb_error_free(beachdb_error_t* error)",
    "void beachdb_bytes_free(void* bytes)",
    "beachdb_error_t* beachdb_open(const char* directory, const beachdb_options_t* options, _Out_ beachdb_t** db)",
    "beachdb_error_t* beachdb_close(beachdb_t* db)",
    "void beachdb_free(beachdb_t* db)",
    "beachdb_error_t* beachdb_put(beachdb_t* db, const beachdb_write_options_t* options, const uint8_t* key, size_t key_size, const uint8_t* value, size_t value_size)",
    "beachdb_error_t* beachdb_get(const beachdb_t* db, const beachdb_read_options_t* options, const uint8_t* key, size_t key_size, _Out_ void** value, _Out_ size_t* value_size)",
    "beachdb_iterator_options_t* beachdb_iterator_options_create()",
    "beachdb_error_t* beachdb_iterator_options_set_prefix(beachdb_iterator_options_t* options, const uint8_t* prefix, size_t prefix_size)",
    "void beachdb_iterator_options_free(beachdb_iterator_options_t* options)",
    "beachdb_error_t* beachdb_new_iterator(const beachdb_t* db, const beachdb_iterator_options_t* options, _Out_ beachdb_iterator_t** iterator)",
    "void beachdb_iterator_seek_to_last(beachdb_iterator_t* iterator)",
    "void beachdb_iterator_prev(beachdb_iterator_t* iterator)",
    "bool beachdb_iterator_valid(const beachdb_iterator_t* iterator)",
    "void* beachdb_iterator_key(const beachdb_iterator_t* iterator, _Out_ size_t* size)",
    "void* beachdb_iterator_value(const beachdb_iterator_t* iterator, _Out_ size_t* size)",
    "beachdb_error_t* beachdb_iterator_status(const beachdb_iterator_t* iterator)",
    "void beachdb_iterator_free(beachdb_iterator_t* iterator)",
  ].map((signature) => [signature.match(/beachdb_(\w+)\(/)[1], lib.func(signature)]),
);

const memcpy = lib.func("void* memcpy(_Out_ uint8_t* to, const void* from, size_t size)");

// If `error` is not null, frees it and throws an exception.
function check(error) {
  if (error === null) return;
  const exception = new Error(c.error_to_string(error));
  exception.code = c.error_code(error);
  c.error_free(error);
  throw exception;
}

// Returns a Buffer with a copy of bytes that the library owns.
function copyOf(bytes, size) {
  const copy = Buffer.alloc(size);
  if (size > 0) memcpy(copy, bytes, size);
  return copy;
}

class Database {
  #handle = null;
  #scans = 0;

  get #db() {
    if (this.#handle === null) throw new Error("the database is closed");
    return this.#handle;
  }

  constructor(directory) {
    const out = [null];
    check(c.open(directory, null, out));
    this.#handle = out[0];
  }

  // Closes the database. If a scan is unfinished, it throws and leaves the database open.
  close() {
    if (this.#handle === null) return;
    if (this.#scans > 0) throw new Error("a scan is unfinished: call return() on it first");
    try {
      check(c.close(this.#db));
    } finally {
      c.free(this.#db);
      this.#handle = null;
    }
  }

  put(key, value) {
    check(c.put(this.#db, null, Buffer.from(key), Buffer.byteLength(key),
                Buffer.from(value), Buffer.byteLength(value)));
  }

  // Returns the value as a Buffer, or null if the key does not exist.
  get(key) {
    const value = [null];
    const size = [0];
    check(c.get(this.#db, null, Buffer.from(key), Buffer.byteLength(key), value, size));
    if (value[0] === null) return null;
    const copy = copyOf(value[0], Number(size[0]));
    c.bytes_free(value[0]);
    return copy;
  }

  // Yields the records whose keys start with `prefix`, in reverse order.
  *backwards(prefix) {
    const out = [null];
    const options = c.iterator_options_create();
    try {
      check(c.iterator_options_set_prefix(options, Buffer.from(prefix), Buffer.byteLength(prefix)));
      check(c.new_iterator(this.#db, options, out));
    } finally {
      c.iterator_options_free(options);
    }
    const it = out[0];
    this.#scans++;
    try {
      const size = [0];
      for (c.iterator_seek_to_last(it); c.iterator_valid(it); c.iterator_prev(it)) {
        // The pointers are valid only until the iterator moves, so copy the bytes.
        const key = copyOf(c.iterator_key(it, size), Number(size[0]));
        const value = copyOf(c.iterator_value(it, size), Number(size[0]));
        yield [key, value];
      }
      check(c.iterator_status(it));
    } finally {
      c.iterator_free(it);
      this.#scans--;
    }
  }
}

const db = new Database("shells");
try {
  db.put("conch", "spiral"); // durable when the call returns
  db.put("cockle", "ribbed");
  console.log(`conch: ${db.get("conch")}`);
  console.log(`whelk: ${db.get("whelk")}`);
  for (const [key, value] of db.backwards("co")) console.log(`${key} = ${value}`);
  db.put("empty", "");
  if (db.get("empty").length !== 0) throw new Error("an empty value has changed");
  try {
    db.put("", "a key has at least one byte");
    throw new Error("an empty key was taken");
  } catch (error) {
    if (error.code === undefined) throw error;
    console.log(`refused: ${error.message}`);
  }
} finally {
  db.close();
}

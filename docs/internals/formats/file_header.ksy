meta:
  id: file_header
  title: The first 64 bytes of every BeachDB log, manifest and table
  license: Apache-2.0
  endian: le
doc: |
  What the file is, whose it is, which one it is. A reader refuses a version that is newer than it
  knows, and incompatible features that it does not know.
doc-ref: file_header.md
seq:
  - id: magic
    type: str
    size: 8
    encoding: ASCII
    doc: BEACHWAL, BEACHMAN or BEACHSST
  - id: version
    type: u4
    valid: 1
  - id: incompatible_features
    type: u4
    valid:
      any-of: [0, 1, 2, 3, 6, 7, 8, 9, 10, 11, 14, 15, 22, 23, 30, 31]
    doc: |
      Bit 0 means that the file, or the database of a manifest, may hold TTLs in milliseconds.
      Bit 1 means the same for marked puts, and bit 3 for value tables and references.
  - id: compatible_features
    type: u4
  - id: zero
    contents: [0, 0, 0, 0]
  - id: database
    size: 16
    doc: The UUID of the database.
  - id: number
    type: u8
    doc: The file number, as in the name.
  - id: created_micros
    type: u8
    doc: Microseconds since 1970, UTC.
  - id: zero2
    contents: [0, 0, 0, 0]
  - id: checksum
    type: u4
    doc: CRC-32C of the 60 bytes before; not computed here.

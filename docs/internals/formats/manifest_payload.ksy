meta:
  id: manifest_payload
  title: The payload of a record of a MANIFEST
  license: Apache-2.0
  endian: le
  imports:
    - varint
doc: |
  A row of fields whose tags never descend. A field of an unknown tag may be skipped if the tag is
  odd; if it is even, the file must be refused.
doc-ref: manifest.md
seq:
  - id: fields
    type: field
    repeat: eos
types:
  field:
    seq:
      - id: tag
        type: varint
      - id: len_contents
        type: varint
      - id: contents
        size: len_contents.value
        type:
          switch-on: tag.value
          cases:
            4: varint   # level count
            6: varint   # record count of the snapshot
            8: varint   # log number
            10: varint  # next file number
            12: varint  # last seqno
            14: varint  # durable index
            16: removed_table
            18: added_table
            20: added_table_with_more
            22: references
            23: dead_note
            24: varint  # removed value table
            26: added_value_table
            28: dropped_references
            29: flushed_logs
            31: required_logs
            33: varint  # edit count
            35: clock
        doc: 2 is the name of the comparator.
  required_logs:
    seq:
      - id: newest_log
        type: varint
      - id: durable_seqno
        type: varint
      - id: logs
        type: required_log
        repeat: eos
  required_log:
    seq:
      - id: number
        type: varint
      - id: min_size
        type: varint
  clock:
    seq:
      - id: kind
        type: u1
      - id: horizon
        type: varint
  flushed_logs:
    seq:
      - id: first_covered
        type: varint
      - id: logs
        type: flushed_log
        repeat: eos
  flushed_log:
    seq:
      - id: number
        type: varint
      - id: created
        type: varint
  removed_table:
    seq:
      - id: level
        type: varint
      - id: number
        type: varint
  added_table:
    seq:
      - id: level
        type: varint
      - id: file
        type: table_file
  table_file:
    seq:
      - id: number
        type: varint
      - id: size
        type: varint
      - id: checksum
        type: u4
        doc: CRC-32C of the whole table file.
      - id: entries
        type: varint
      - id: tombstones
        type: varint
      - id: distinct_keys
        type: varint
      - id: smallest_seqno
        type: varint
      - id: largest_seqno
        type: varint
      - id: smallest
        type: key
      - id: largest
        type: key
  added_table_with_more:
    seq:
      - id: table
        type: added_table
      - id: range_tombstones
        type: varint
      - id: base_seqno
        type: varint
        doc: Added to every seqno in the table; 0, the table is the database's own.
      - id: origin_database
        size: 16
        if: base_seqno.value != 0
      - id: origin_number
        type: varint
        if: base_seqno.value != 0
  value_count:
    seq:
      - id: values
        type: varint
      - id: bytes
        type: varint
        doc: The size of the values before compression.
  references:
    doc: The separated values that a table of this record refers to.
    seq:
      - id: added_table
        type: varint
        doc: The index of the table among those that the record adds to levels, from 0.
      - id: referenced
        type: value_count
  added_value_table:
    seq:
      - id: file
        type: table_file
      - id: first_origin
        type: varint
      - id: last_origin
        type: varint
      - id: compression
        type: u1
      - id: total
        type: value_count
      - id: dead
        type: value_count
  dropped_references:
    seq:
      - id: origin
        type: varint
      - id: dropped
        type: value_count
  dead_note:
    doc: What nobody can see any more of a table that this record adds.
    seq:
      - id: added_table
        type: varint
        doc: Which of them, from 0.
      - id: range_deleted
        type: varint
      - id: expiring_entries
        type: varint
        if: not _io.eof
        doc: Missing, it is not known.
      - id: first_end
        type: varint
        if: not _io.eof
      - id: middle_end
        type: varint
        if: not _io.eof
      - id: last_end
        type: varint
        if: not _io.eof
  key:
    seq:
      - id: size
        type: varint
      - id: bytes
        size: size.value

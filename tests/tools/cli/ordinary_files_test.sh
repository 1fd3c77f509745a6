#!/bin/bash
# `beach load` stores ordinary files as they are meant, and reports whatever it drops or changes.
# shellcheck source=tests/support/checks.sh
. "$(dirname "$0")/../../support/checks.sh"

# load NAME CONTENT [OPTION...] loads the file into a new database and prints its records.
load() {
  rm -rf db
  printf '%b' "$2" > "$1"
  beach --db db load "$1" "${@:3}" > /dev/null && beach --db db scan --format tsv | tr '\t' =
}

# doubted NAME REFUSAL RECORDS FILE CONTENT [OPTION...] checks a file that only --force loads.
doubted() {
  check "$1 is refused" "*$2*--force*nothing was stored*<exit 2>" load "${@:4}"
  check "$1 is loaded with --force" "*$3" load "${@:4}" --force
}

check "a stray quote" "*a.csv:2: text follows the closing quote (line 4)*<exit 2>" load a.csv 'key,value\n1,"Heroes\n2,Low\n3,12" mix\n'
check "two stray quotes" "*a.csv:2: a quoted field spans*" load a.csv 'key;value\n1;"Heroes\n2;12"\n'
for content in 'key,value\r\nM\xfcller,5\x80\r\n' 'M\xfcller\t5\x80\r\n' 'M\xfcller\t5\x80\n' '{"key":"M\xfcller","value":"5\x80"}\n'; do
  check "Windows-1252 in $content" "*not UTF-8*--encoding*nothing was stored*<exit 2>" load a.txt "$content"
  check "is loaded with its name" "Müller=5€" load a.txt "$content" --encoding windows-1252
done
doubted "a zero byte in CSV" "zero byte" "b=2" a.csv 'b,2\nb,\x00\nb,2\n' --no-header
doubted "TSV that may be text or binary" "not UTF-8*--encoding" 'a=\\xff b=2' a.tsv 'a\t\xff\nb\t2\n'
check "but its export loads" 'loaded 2 records*' beach --db copy load <(beach --db db export --format tsv) --format tsv
check "an old export of binary data" '*note: a.tsv:1: *binary*=1 b=\\xff' load a.tsv 'a\x00\x01\t1\nb\t\xff\n'
printf 'a\t1\nb\t\x01\nc\n' > old.tsv
check "one with a mistake" "*2 records before it committed*<exit 2>" beach --db resumed load old.tsv --resume
printf 'a\t1\nb\t\x01\nc\t\xff\n' > old.tsv
check "is still binary when its load resumes" '*loaded 1 record*' beach --db resumed load old.tsv --resume
check "one of a server's other database" '*binary*=1' load a.tsv '\xff\xffd\\ta\t1\n'
doubted "text with its control characters" "not UTF-8" "b=2" a.tsv 'a\t\v\f\x1a\x1b\xfc\nb\t2\n'
doubted "a stray control character in a file of Windows" "not UTF-8" "b=2" a.tsv 'a\t\x02\xfc\r\nb\t2\r\n'
check "Cyrillic UTF-16 without a mark" "*--encoding*<exit 2>" load a.tsv '\x04\x3a\x00\t\x04\x3b\x00\n'
{ printf '\\xff%.0s' {1..65536}; printf '\t%0300000d\n' 0; } > longest.tsv
check "the longest binary key" 'loaded 1 record*' beach --db copy load longest.tsv
for content in 'ü\t1\n' 'key,value\nü,1\n' '{"key":"ü","value":"1"}\n'; do
  doubted "a wrong encoding for $content" "valid UTF-8" "Ã¼=1" a.txt "$content" --encoding windows-1252
done
for archive in a.tar a.tar.gz; do
  tar -caf $archive a.txt
  check "$archive" "*$archive is a tar archive: unpack it*<exit 2>" beach --db db load $archive
done
check "a short row" "*shorter* a=1 b=2" load a.csv 'key,value,more\na,1,x\nb,2\n'
check "a row without its value" "*a.csv:2: expected 2 columns*<exit 2>" load a.csv 'key,value\na\n'
check "a foreign apostrophe" "*kept* 1='@home'" load a.csv "id,title\n1,'@home'\n" --key id --value title
check "the apostrophe of an export" "*removed* 1=@home" load a.csv "key,value\n1,'@home\n"
check "repeated keys" "*2 records repeated a key* a=4 b=2" load a.tsv 'a\t1\nb\t2\na\t3\na\t4\n'
check "a whole row" "1=1,a,b" load a.csv 'id,x,y\n1,a,b\n' --key id
check "a separator" "a=1,5" load a.csv 'a;1,5\n' --no-header --separator ';'
check "column numbers" "b=c" load a.csv 'a;b;c\n' --no-header --key 2 --value 3
check "an empty key" "*a.csv:2: the key (column 'id') is empty*<exit 2>" load a.csv 'id,value\n,1\nb,2\n' --key id
check "is skipped on request" "*skipped (1 row) b=2" load a.csv 'key,value\n,1\nb,2\n' --skip-empty-keys
check "a header in TSV" "*looks like a header*<exit 2>" load a.tsv 'key\tvalue\na\t1\n'
check "is skipped on request" "a=1" load a.tsv 'key\tvalue\na\t1\n' --skip-lines 1
check "or is a record" "a=1 key=value" load a.tsv 'key\tvalue\na\t1\n' --no-header
beach --db db delete a > /dev/null
check "as in an export" "*row) key=value" load b.tsv "$(beach --db db export - --format tsv)\n"
doubted "quotes in TSV" "a.tsv:1: the key is in quotes" '\\x22a"="1" \\x22b"="2"' a.tsv '"a"\t"1"\n"b"\t"2"\n'
beach --db db export quotes.tsv > /dev/null
check "but their export loads" 'loaded 2 records*' beach --db quotes load quotes.tsv
check "with the quotes" '"1"' beach --db quotes get '"a"'
doubted "quotes below a header" "key is in quotes" 'a"="1"' a.tsv '"key"\t"value"\n"a"\t"1"\n' --format tsv
doubted "a column that is not unique" "1 record repeated a key" "a=2" a.csv 'id,v\na,1\na,2\n' --key id --value v
check "a capitalised header in TSV" "*read as a header*row) a=1" load a.tsv 'Key\tValue\na\t1\n'
check "swapped columns in TSV" "*read as a header* a=1 b=" load a.tsv '\nValue\tKey\r\n1\ta\r\n\tb\r\n'
check "an extra column in TSV" "*read as a header* a=1 b=" load a.tsv 'key\tsize\tvalue\na\t7\t1\t\nb\t\t\n'
check "a row that does not fit the header" "*a.tsv:2: expected 2 columns*<exit 2>" load a.tsv 'value\tkey\n1\t2\ta\n'
check "a record that looks like a header" "value=key" load a.tsv 'value\tkey\n' --no-header
check "no final newline" "*a.tsv:2: the last line has no newline* a=1 b=2" load a.tsv 'a\t1\nb\t2'
check "nor in a large unsorted file" "*has no newline* z=1" load a.tsv "z\\t1\\n$(seq 2000 | sed 's/$/\tx/')"
check "a truncated export" "*may be cut short*<exit 2>" load a.tsv "$(seq 1000 3000 | sed 's/$/\tx/')"
seq 1000 2000 | sed 's/$/\txxxxxxxx/' | head -c -4 | gzip > cut.tsv.gz
check "a truncated export that compresses well" "*may be cut short*<exit 2>" beach --db db load cut.tsv.gz
load a.tsv 'value\tkey\nw\t"1\n' --no-header > /dev/null 2>&1
check "an export that begins like a header" '*value=key w="1' load b.tsv "$(beach --db db export - --format tsv)\n"
check "a truncated pipe" "*may be cut short*<exit 2>" beach --db db load <(printf 'b\t1\na\t2') --format tsv
check "a small CSV file without a final newline" "*has no newline* a=1" load a.csv 'key,value\na,1'
rows=$(seq 1000 3000 | sed 's/$/,x/')
doubted "a truncated CSV export" "may be cut short" "3000=x" a.csv "key,value\n$rows"
doubted "a truncated table" "may be cut short" "3000=x" a.csv "id,v\n$rows" --key id --value v
doubted "a last row that alone is short" "may be cut short" "b=2" a.csv 'key,value,more\na,1,x\nb,2'
doubted "a file of whole blocks" "may be cut short" "b=1" a.csv "key,value\nb,1\na,$(printf '%04080d' 0)"
check "a last row that ends with its quote" "* z=1" load a.csv "key,value\n$rows\nz,\"1\""
check "a large unsorted table without a final newline" "* z=1" load a.csv "key,value\nz,1\n$rows"
check "a truncated CSV pipe" "*may be cut short*<exit 2>" beach --db db load <(printf 'key,value\na,1') --format csv
check "a title in TSV" "*may be a title*" load a.tsv 'Report\t\na\t1\n'
check "empty last columns in TSV" "a=1 b=" load a.tsv 'a\t1\t\nb\t\t\n'
doubted "an ignored TTL" "expiry time is ignored" "a=1" a.jsonl '{"k":"a","v":"1","expires_at":5}\n' --key k --value v
check "no TTL to ignore" "a=1" load a.jsonl '{"k":"a","v":"1","expires_at":null}\n' --key k --value v
doubted "a Windows path in TSV" "path of Windows" 'a=C?x3a?new' a.tsv 'a\tC:\\new\n'
beach --db db export path.tsv > /dev/null
check "but its export loads" '*loaded 1 record*' beach --db db load path.tsv
check "an escaped path, and a line that ends with a colon" 'a=C:??new b=to:?nAda' load a.tsv 'a\tC:\\\\new\nb\tto:\\nAda\n'
check "JSON values" 'a=12345678901234567890123.50 b={"x": \["}",null]} c=text' load a.ndjson \
  '{"value": 12345678901234567890123.50 ,"key":"a"}\n{"key":"b","value":{"x": ["}",null]}}\n{"key":"c","value":"text"}\n'
for time in null 4000000000.0 4e9; do
  check "the expiry time $time" "*a=1" load a.jsonl "{\"key\":\"a\",\"value\":\"1\",\"expires_at\":$time}\n"
done
check "a null value" "*a.jsonl:1: a value of null*1 row? a=null b=null" load a.jsonl \
  '{"key":"a","value":null}\n{"key":"b","value":"null"}\n'
check "a title above a header" "*--skip-lines*<exit 2>" load a.csv 'Report\n\nkey,value\na,1\n'
for content in 'a\t1\n' 'Key\tValue\na\t1\n' 'key;value\na;1\n' '{"key":"a","value":1}\n'; do
  check "a skipped title above $content" "*a=1" load a.txt "\"Report\t1\n\n{as of, May\n$content" --skip-lines 3
done
{ printf 'large\t'; head -c $((64 * 1024 * 1024 + 1)) /dev/zero | tr '\0' x; echo; } > large.tsv
check "a string that a server would refuse" "*'large'*max-value-size*" beach --db large load large.tsv
for time in 1900000000000 1900000000000000; do
  check "$time seconds in a collection" "*looks like milliseconds*<exit 2>" load a.jsonl \
    "{\"key\":\"a\",\"type\":\"set\",\"elements\":[\"1\"],\"expires_at\":$time}\n"
  doubted "$time seconds" "looks like milliseconds" "a=1" a.jsonl "{\"key\":\"a\",\"value\":\"1\",\"expires_at\":$time}\n"
  check "but their export loads" "a=1" load b.jsonl "$(beach --db db export - --format jsonl)\n"
done
doubted "seconds as milliseconds" "looks like seconds" "already expired*" a.jsonl '{"key":"a","value":"1","expires_at_ms":1900000000}\n'
check "an expired record" "*1 record had already expired*" load a.jsonl '{"key":"a","value":"1","expires_at":5}\n'
for content in 'a\t1\n' 'key;value\na;1\n' '{"key":"a","value":1}\n'; do
  check "the format of $content" "a=1" load a.txt "$content"
done
check "hex is not guessed" "*hex digits*<exit 2>" load a.txt '61\t62\n'
check "a Redis command" "*did you mean put*<exit 2>" beach --db db set a b
check "--select with --db" "*--select requires --connect*<exit 2>" beach --db db --select 1 count
check "and an empty address" "*--select requires --connect*<exit 2>" beach --db db --connect '' --select 1 count
check "a TTL with a unit" "" beach --db db put a b --expires-in 1h

[ "$failures" -eq 0 ]

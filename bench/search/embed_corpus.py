"""Prepares the texts and embeddings of the search benchmark: embed_corpus.py WORDNET_FOLDER GCIDE_FILE CORPUS_FOLDER.

The texts are the definitions and example sentences of WordNet 3.0, copyright 2006 by Princeton University. The
embeddings also cover phrases of the GNU Collaborative International Dictionary of English. The model is
sentence-transformers/all-MiniLM-L6-v2, in the quantized ONNX form of Xenova/all-MiniLM-L6-v2.
"""

import gzip
import itertools
import re
import sys
from pathlib import Path

import numpy as np  # type: ignore[import]
import onnxruntime  # type: ignore[import]
from huggingface_hub import hf_hub_download  # type: ignore[import]
from tokenizers import Tokenizer  # type: ignore[import]

MODEL = "Xenova/all-MiniLM-L6-v2"
EMBEDDINGS = 301_000  # The benchmark stores 300,000, and uses the others as queries.
BATCH = 32


def read_glosses(wordnet: Path) -> list[str]:
    """Returns the distinct definitions and examples of at least two words."""
    texts: set[str] = set()
    for part in ("noun", "verb", "adj", "adv"):
        for line in (wordnet / f"data.{part}").read_text().splitlines():
            texts.update(text.strip(' "').replace('"', "") for text in line.partition(" | ")[2].split(";"))
    return sorted(text for text in texts if " " in text)


def read_phrases(gcide: Path) -> list[str]:
    """Returns the sentences and clauses of at least four plain words."""
    text = " ".join(gzip.decompress(gcide.read_bytes()).decode("latin-1").split())
    return [part.strip() for part in re.split(r"[.;\[\]]", text) if re.fullmatch(r"(?: [A-Za-z][a-z]*,?){4,}", part)]


def write_embeddings(texts: list[str], path: Path) -> None:
    """Writes normalized FLOAT32 embeddings of the texts with the fewest tokens, which are the fastest to embed."""
    settings = Tokenizer.from_file(hf_hub_download(MODEL, "tokenizer.json"))
    settings.padding = None
    tokenizer = settings.compile()
    distinct = {tuple(tokenizer.encode(text).ids) for text in texts}
    shortest = sorted(distinct, key=lambda tokens: (len(tokens), tokens))[:EMBEDDINGS]

    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    model = onnxruntime.InferenceSession(hf_hub_download(MODEL, "onnx/model_quantized.onnx"), options)
    means = []
    for length, group in itertools.groupby(shortest, len):  # Texts of one length need no padding.
        rows = np.array(list(group), dtype=np.int64)
        print(f"embedding {len(rows):,} texts of {length} tokens", file=sys.stderr, flush=True)
        for first in range(0, len(rows), BATCH):
            ids = rows[first : first + BATCH]
            inputs = {"input_ids": ids, "attention_mask": np.ones_like(ids), "token_type_ids": np.zeros_like(ids)}
            means.append(model.run(None, inputs)[0].mean(axis=1))
    vectors = np.random.default_rng(1).permutation(np.concatenate(means))
    unfinished = path.with_suffix(".tmp")
    (vectors / np.linalg.norm(vectors, axis=1, keepdims=True)).astype("<f4").tofile(unfinished)
    unfinished.rename(path)


def main() -> None:
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    wordnet, gcide, corpus = map(Path, sys.argv[1:])
    corpus.mkdir(parents=True, exist_ok=True)
    texts = read_glosses(wordnet)
    (corpus / "texts.txt").write_text("\n".join(texts))
    write_embeddings(texts + read_phrases(gcide), corpus / "vectors.f32")


if __name__ == "__main__":
    main()

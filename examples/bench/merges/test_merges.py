"""Runs the benchmark on a small repository. FASTI_INSTALLED names another binary."""

import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

BENCHMARK = Path(__file__).resolve().parent
NODE = os.environ.get("FASTI_INSTALLED", BENCHMARK.parents[2] / "target/debug/fasti")

# Each file's base, left side, right side and committed merge.
FILES = {
    "paragraphs.md": [
        "Pay 5.\n\nAsk HR.\n",
        "Pay 6.\n\nAsk HR.\n",
        "Pay 5.\n\nAsk Legal.\n",
        "Pay 6.\n\nAsk Legal.\n",
    ],
    "sentences.md": [
        "Pay 5. Ask HR.\n",
        "Pay 6. Ask HR.\n",
        "Pay 5. Ask Legal.\n",
        "Pay 6. Ask Legal.\n",
    ],
    "dropped.md": [
        "Pay 1. Ask HR.\n",
        "Pay 2. Ask HR.\n",
        "Pay 1. Ask Legal.\n",
        "Pay 2. Ask HR.\n",
    ],
    "clash.md": ["Pay 5.\n", "Pay 6.\n", "Pay 7.\n", "Pay 7.\n"],
    # These are no cases.
    "same-edit.md": ["Pay 5.\n", "Pay 6.\n", "Pay 6.\n", "Pay 6.\n"],
    "one-side.md": ["Pay 5.\n", "Pay 8.\n", "Pay 5.\n", "Pay 8.\n"],
    "code.py": ["pay = 5\n", "pay = 6\n", "pay = 7\n", "pay = 7\n"],
}


class Benchmark(unittest.TestCase):
    def setUp(self):
        self.repository = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def git(self, *arguments):
        identity = ["-c", "user.name=Test", "-c", "user.email=test@example.org"]
        command = ["git", "-C", self.repository, *identity, *arguments]
        return subprocess.check_output(command, text=True).strip()

    def commit(self, version, *parents):
        for name, versions in FILES.items():
            (self.repository / name).write_text(versions[version])
        self.git("add", ".")
        options = [f"-p{parent}" for parent in parents]
        return self.git("commit-tree", *options, "-mEdit", self.git("write-tree"))

    def run_benchmark(self, *options):
        command = [sys.executable, "-B", BENCHMARK, "--node", NODE, *options]
        return subprocess.run(
            [*command, self.repository], capture_output=True, text=True, check=False
        )

    def test_each_case_is_counted_once_for_each_tool(self):
        self.git("init", "--quiet")
        base = self.commit(0)
        merge = self.commit(3, self.commit(1, base), self.commit(2, base))
        self.git("update-ref", "HEAD", merge)
        differences = self.repository / "differences"

        result = self.run_benchmark("--differences", differences)

        self.assertEqual(result.returncode, 0, result.stderr)
        self.assertEqual(
            result.stdout.splitlines()[-4:],
            [
                "| 1 that git merges | Fasti | 1 | 0 | 0 | 0 |",
                "| | `git merge-file` | 1 | 0 | 0 | 0 |",
                "| 3 that people merged | Fasti | 1 | 0 | 1 | 1 |",
                "| | `git merge-file` | 0 | 0 | 0 | 3 |",
            ],
        )
        saved = [file.read_text() for file in differences.glob("*/fasti")]
        self.assertEqual(saved, ["Pay 2. Ask Legal.\n"])

    def test_a_directory_without_a_repository_is_an_error(self):
        result = self.run_benchmark()
        self.assertEqual(result.returncode, 1)
        self.assertRegex(result.stderr, r"^error: git -C \S+ rev-list failed")


if __name__ == "__main__":
    unittest.main()

"""Runs .ci/test on machines that lack root or programs, with stand-ins for Cargo and apt-get."""

import os
import pty
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

TOOLS = "awk bash cat dirname env grep ln nice paste rm sed sort true wc xargs"
NEEDS = "^e2e/backups:: age\n^e2e/tutorial:: jq\n^e2e/client:: python\n"
STAND_INS = {
    "id": 'echo "$USER_ID"',
    "unshare": "",
    "cargo-nextest": "",
    "sudo": '[ "$1" = -v ] || "$@"',
    "python3": """
        case $* in
        --version) echo "Python 3.$PYTHON_MINOR" ;;
        *'(3, 11)'*) [ "$PYTHON_MINOR" -ge 11 ] ;;
        esac""",
    # Like the real one, it installs nothing if one package is unknown.
    "apt-get": """
        echo "$*" >>apt.log
        [[ ! $* =~ $APT_FAILS_FOR ]] || exit 100
        for name; do [[ ! $name =~ ^(age|jq)$ ]] || ln -s true "bin/$name"; done""",
    # The listing that names a package is that of the tests that need root.
    "cargo": """
        case $* in
        'nextest run'*) echo "$*" >run.log; : >"target/nextest/default/junit.xml" ;;
        test*) ;;
        *--ignore-default-filter*) echo "${UNMARKED_SLOW_TEST-}" ;;
        *' & ((package'*) echo 'fasti-node::e2e offices::nat::hub' ;;
        *) printf 'fasti-node::e2e %s\\n' backups::age tutorial::run client::get ;;
        esac""",
}


class MissingNeeds(unittest.TestCase):
    def setUp(self):
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copytree(Path(__file__).parent, self.root / ".ci")
        (self.root / ".ci/test-needs.txt").write_text(NEEDS)
        (self.root / ".ci/slow-tests.txt").write_text("^slow::\n")
        (self.root / "target/nextest/default").mkdir(parents=True)

        programs = self.root / "bin"
        programs.mkdir()
        for name in TOOLS.split():
            (programs / name).symlink_to(shutil.which(name))
        for name, script in STAND_INS.items():
            (programs / name).write_text(f"#!/usr/bin/env bash\n{script}\n")
            (programs / name).chmod(0o755)

    def run_script(self, answer=None, arguments=("--all",), **variables):
        """Returns the exit status and the output. With an answer, it runs at a terminal."""
        environment = {
            "PATH": str(self.root / "bin"),
            "USER_ID": "0",
            "PYTHON_MINOR": "11",
            "APT_FAILS_FOR": "^$",
        }
        keyboard, terminal = pty.openpty()
        self.addCleanup(os.close, keyboard)
        self.addCleanup(os.close, terminal)
        os.write(keyboard, f"{answer}\n".encode())

        result = subprocess.run(
            [self.root / ".ci/test", *arguments],
            env=environment | variables,
            stdin=subprocess.DEVNULL if answer is None else terminal,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            check=False,
        )
        return result.returncode, result.stdout

    def assert_left_out(self, result, *tests):
        status, output = result
        self.assertEqual(status, 0, output)
        arguments = (self.root / "run.log").read_text()
        for test in ["backups::age", "tutorial::run", "client::get", "offices::nat"]:
            self.assertEqual(test in output, test in tests, output)
            self.assertEqual(test in arguments, test in tests, arguments)
        self.assertEqual(f"Left out: {len(tests)} " in output, bool(tests), output)

    def assert_apt_get_did_not_run(self):
        self.assertFalse((self.root / "apt.log").exists())

    def test_root_installs_without_a_terminal(self):
        self.assert_left_out(self.run_script())

    def test_an_ordinary_user_installs_nothing_without_a_terminal(self):
        result = self.run_script(USER_ID="1000")
        self.assert_left_out(result, "offices::nat", "backups::age", "tutorial::run")
        self.assert_apt_get_did_not_run()

    def test_a_terminal_installs_after_a_yes(self):
        result = self.run_script(answer="y", USER_ID="1000")
        self.assert_left_out(result, "offices::nat")

    def test_a_terminal_installs_nothing_by_default(self):
        result = self.run_script(answer="")
        self.assert_left_out(result, "backups::age", "tutorial::run")
        self.assert_apt_get_did_not_run()

    def test_a_failing_apt_get_leaves_out_its_tests(self):
        result = self.run_script(APT_FAILS_FOR=".")
        self.assert_left_out(result, "backups::age", "tutorial::run")

    def test_the_whole_suite_runs_although_every_installation_fails(self):
        result = self.run_script(arguments=(), APT_FAILS_FOR=".")
        self.assert_left_out(result, "backups::age", "tutorial::run")
        self.assertIn("warning: failed: install_venv", result[1])

    def test_a_package_with_two_programs_is_named_once(self):
        (self.root / ".ci/test-needs.txt").write_text("^e2e/backups:: prometheus\n")
        _, output = self.run_script(APT_FAILS_FOR=".")
        self.assertIn("as root: prometheus\n", output)
        self.assertIn("they need prometheus:", output)

    def test_an_unknown_package_does_not_block_the_others(self):
        self.assert_left_out(self.run_script(APT_FAILS_FOR="jq"), "tutorial::run")

    def test_another_version_leaves_out_its_tests(self):
        result = self.run_script(PYTHON_MINOR="10")
        self.assert_left_out(result, "client::get")
        self.assertIn("found Python 3.10", result[1])

    def test_a_refused_package_is_not_offered_again(self):
        # A second question would get the "y".
        result = self.run_script(answer="n\ny", arguments=())
        self.assert_left_out(result, "backups::age", "tutorial::run")
        self.assert_apt_get_did_not_run()

    def test_a_slow_test_must_be_ignored(self):
        status, output = self.run_script(arguments=(), UNMARKED_SLOW_TEST="slow::sweep")
        self.assertNotEqual(status, 0, output)
        self.assertIn("slow::sweep", output)
        self.assertFalse((self.root / "run.log").exists())

    def test_ci_does_not_ask(self):
        self.assert_left_out(self.run_script(answer="n", FASTI_STRICT="1"))

    def test_ci_fails_without_a_package_or_root(self):
        for variables in [{"APT_FAILS_FOR": "jq"}, {"USER_ID": "1000"}]:
            status, output = self.run_script(FASTI_STRICT="1", **variables)
            self.assertNotEqual(status, 0, output)
            self.assertFalse((self.root / "run.log").exists())


if __name__ == "__main__":
    unittest.main()

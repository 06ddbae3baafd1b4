//! The container's image, built of this program by packaging/make, and started as a container engine does it: umoci makes a
//! bundle of the image, and runc runs that.
#![allow(missing_docs, clippy::unwrap_used)]

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::time::{Duration, Instant};

use serde_json::{Value, json};

#[track_caller]
fn says(command: &mut Command) -> String {
    let Output { status, stdout, stderr } = command.output().unwrap();
    let (out, error) = (String::from_utf8_lossy(&stdout), String::from_utf8_lossy(&stderr));
    assert!(status.success(), "{command:?}: {status}\n{out}\n{error}");
    out.into_owned()
}

/// The image as files, and how to run them.
fn unpack(folder: &Path) -> PathBuf {
    let target = Path::new(env!("CARGO_BIN_EXE_fasti")).ancestors().nth(2).unwrap();
    let make = Path::new(env!("CARGO_MANIFEST_DIR")).join("packaging/make");
    let args = ["--profile", "dev", "--no-build", "image"];
    says(Command::new(make).args(args).env("CARGO_TARGET_DIR", target));

    let version = env!("CARGO_PKG_VERSION");
    let archive = target.join(format!("packages/fasti-{version}-image.tar"));
    let layout = format!("{}:fasti", folder.join("layout").display());
    let buildah = |args: &[&str]| {
        let mut command = Command::new("buildah");
        command.arg("--root").arg(folder.join("store")).arg("--runroot").arg(folder.join("state"));
        says(command.args(["--storage-driver", "vfs"]).args(args))
    };
    buildah(&["pull", "--quiet", &format!("docker-archive:{}", archive.display())]);
    buildah(&["push", "--quiet", &format!("fasti:{version}"), &format!("oci:{layout}")]);
    let bundle = folder.join("bundle");
    says(Command::new("umoci").args(["unpack", "--image", &layout]).arg(&bundle));
    bundle
}

struct Engine {
    bundle: PathBuf,
    state: PathBuf,
    config: Value,
}

impl Engine {
    /// With this folder as the volume that the image asks for.
    fn new(bundle: PathBuf, volume: &Path) -> Self {
        let text = fs::read_to_string(bundle.join("config.json")).unwrap();
        let mut config: Value = serde_json::from_str(&text).unwrap();
        let mounts = config["mounts"].as_array_mut().unwrap().iter_mut();
        let asked = mounts.filter(|mount| mount["destination"] == "/var/lib/fasti");
        let [mount] = &mut asked.collect::<Vec<_>>()[..] else { panic!("the image has no volume") };
        **mount = json!({
            "destination": "/var/lib/fasti", "source": volume, "type": "bind", "options": ["bind", "rw"],
        });
        config["process"]["terminal"] = json!(false);
        Self { state: bundle.with_extension("state"), bundle, config }
    }

    fn runc(&self, args: &[&str]) -> Command {
        let mut command = Command::new("runc");
        command.arg("--root").arg(&self.state).args(args);
        command
    }

    /// A container with this name, in which the image's program is called so; as the image says without arguments.
    fn run(&self, name: &str, args: &[&str]) -> Command {
        let mut config = self.config.clone();
        if !args.is_empty() {
            let program = config["process"]["args"][0].take();
            let args = args.iter().map(|&arg| json!(arg));
            config["process"]["args"] = [program].into_iter().chain(args).collect();
        }
        fs::write(self.bundle.join("config.json"), config.to_string()).unwrap();
        let mut command = self.runc(&["run", "--bundle"]);
        command.arg(&self.bundle).arg(name);
        command
    }
}

#[test]
#[ignore = "needs root, buildah, umoci, runc, jq and cargo-cyclonedx"]
fn an_office_lives_in_a_container_and_outlives_it() {
    let folder = tempfile::tempdir().unwrap();
    let volume = folder.path().join("volume");
    fs::create_dir(&volume).unwrap();
    let engine = Engine::new(unpack(folder.path()), &volume);
    let user = &engine.config["process"]["user"];
    assert_eq!((&user["uid"], &user["gid"]), (&json!(8377), &json!(8377)));
    says(Command::new("chown").arg("8377:8377").arg(&volume));

    let id = std::process::id();
    says(&mut engine.run(&format!("fasti-{id}-init"), &["init", "--office", "Denver"]));
    for round in 1..=2 {
        let name = format!("fasti-{id}-{round}");
        let log = folder.path().join(&name);
        let mut node = engine.run(&name, &[]).stderr(File::create(&log).unwrap()).spawn().unwrap();
        let begun = Instant::now();
        // What the image's health check calls.
        let health = || engine.runc(&["exec", &name, "fasti", "status"]).output().unwrap();
        let status = loop {
            let now = health();
            if now.status.success() {
                break String::from_utf8(now.stdout).unwrap();
            }
            let log = fs::read_to_string(&log).unwrap();
            assert!(begun.elapsed() < Duration::from_secs(60), "{now:?}\n{log}");
            assert_eq!(node.try_wait().unwrap(), None, "{log}");
            std::thread::sleep(Duration::from_millis(50));
        };
        assert!(status.contains("Denver"), "{status}");
        says(&mut engine.runc(&["kill", &name, "TERM"]));
        assert!(node.wait().unwrap().success(), "{}", fs::read_to_string(&log).unwrap());
    }
}

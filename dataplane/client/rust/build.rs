//! Finds libquorate with pkg-config.

use std::env;
use std::process::{Command, exit};

const OLDEST: &str = "0.6.0";

/// Returns the output, or `None` if pkg-config says no.
fn pkg_config(option: &str) -> Option<String> {
    let program = env::var("PKG_CONFIG").unwrap_or("pkg-config".into());
    let output = Command::new(&program)
        .args([option, "quorate"])
        .output()
        .unwrap_or_else(|error| fail(&format!("cannot run {program} ({error}): install the package pkgconf")));
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).trim().into())
}

fn fail(message: &str) -> ! {
    eprintln!("error: {message}");
    exit(1)
}

fn main() {
    for name in ["DOCS_RS", "PKG_CONFIG", "PKG_CONFIG_LIBDIR", "PKG_CONFIG_PATH"] {
        println!("cargo::rerun-if-env-changed={name}");
    }
    if env::var_os("DOCS_RS").is_some() {
        return; // rustdoc and clippy link nothing
    }
    let step = format!(
        "install libquorate-dev {OLDEST} or later, or set PKG_CONFIG_PATH to the folder \
         meson-uninstalled of a build"
    );
    let Some(version) = pkg_config("--modversion") else {
        fail(&format!("pkg-config does not find libquorate: {step}"))
    };
    if pkg_config(&format!("--atleast-version={OLDEST}")).is_none() {
        fail(&format!("libquorate {version} is too old: {step}"));
    }
    // pkg-config puts a backslash before each space or special character of a path.
    let folders = pkg_config("--libs-only-L").unwrap_or_default();
    for folder in format!(" {folders}").split(" -L").skip(1) {
        println!("cargo::rustc-link-search=native={}", folder.replace('\\', ""));
    }
    println!("cargo::rustc-link-lib=quorate");
}

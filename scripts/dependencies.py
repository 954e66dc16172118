#!/usr/bin/env python3
"""Writes docs/reference/dependencies.md: what Backstay ships, with licences.

Run it after a build (./backstay help) and after any change of a dependency; DependenciesIT says when. Licences of
Java libraries come from their POMs in the local Maven repository, those of Go modules from the files in the module
cache. It needs Go on the PATH.
"""
import glob, os, re, subprocess, sys, xml.etree.ElementTree as xml

root = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
maven = os.path.expanduser(os.environ.get("MAVEN_REPOSITORY", "~/.m2/repository"))
go = os.path.join(os.environ.get("GOPATH", os.path.expanduser("~/go")), "pkg/mod")

# The names that the POMs of one licence give it.
KNOWN = [
    (r"apache.*2|^asl 2", "Apache-2.0"), (r"^mit\b|mit license|bouncy castle", "MIT"), (r"0bsd", "0BSD"),
    (r"bsd.*3|new bsd|revised bsd|^edl 1|eclipse distribution", "BSD-3-Clause"), (r"bsd.*2|simplified bsd", "BSD-2-Clause"),
    (r"creative commons|cc0", "CC0-1.0"), (r"epl.*2|eclipse public license.*2", "EPL-2.0"),
    (r"^gpl2 w/ cpe", "GPL-2.0-only WITH Classpath-exception-2.0"),
    (r"epl.*1|eclipse public license.*1", "EPL-1.0"), (r"lgpl.*2\.1|lesser general public license", "LGPL-2.1-or-later"),
]


def spdx(name):
    return next((short for pattern, short in KNOWN if re.search(pattern, name.lower())), name)


def licences_of_pom(path):
    tree = xml.parse(path).getroot()
    space = tree.tag[: tree.tag.index("}") + 1] if tree.tag.startswith("{") else ""
    names = [n.text.strip() for n in tree.iterfind(f"{space}licenses/{space}license/{space}name")]
    parent = tree.find(f"{space}parent")
    if names or parent is None:
        return sorted({spdx(name) for name in names})
    group, artifact, version = (parent.findtext(space + part).strip() for part in ("groupId", "artifactId", "version"))
    return licences_of_pom(f"{maven}/{group.replace('.', '/')}/{artifact}/{version}/{artifact}-{version}.pom")


def java():
    rows = set()
    for jar in glob.glob(f"{root}/.app/current/*.jar"):
        name = os.path.basename(jar)
        if name.startswith("backstay"):
            continue
        found = glob.glob(f"{maven}/**/{name}", recursive=True)
        if not found:
            sys.exit(f"{name} is not in {maven}: build Backstay first")
        directory, version = os.path.split(os.path.dirname(found[0]))
        group, artifact = os.path.split(os.path.relpath(directory, maven))
        pom = f"{directory}/{version}/{artifact}-{version}.pom"
        rows.add((f"{group.replace('/', '.')}:{artifact}", version, " or ".join(licences_of_pom(pom)) or "unknown"))
    return sorted(rows)


def module_directory(module, version):
    return f"{go}/{re.sub('[A-Z]', lambda c: '!' + c.group().lower(), module)}@{version}"


def licence_of_module(module, version):
    directory = module_directory(module, version)
    # A module in a directory of a repository may have its licence there only.
    above = glob.glob(f"{os.path.dirname(directory.split('@')[0])}/*@*/LICENSE*")
    for file in sorted(glob.glob(f"{directory}/[Ll][Ii][Cc][Ee][Nn]*") + glob.glob(f"{directory}/COPYING*")) + above:
        if not os.path.isfile(file):
            continue
        text = " ".join(open(file, errors="replace").read().split())
        for sign, short in (
            ("Apache License", "Apache-2.0"), ("Mozilla Public License", "MPL-2.0"),
            ("Permission is hereby granted, free of charge", "MIT"),
            ("Permission to use, copy, modify, and/or distribute", "ISC"), ("Permission to use, copy, modify, and distribute", "ISC"),
            ("Neither the name", "BSD-3-Clause"), ("Redistribution and use in source and binary forms", "BSD-2-Clause"),
            ("Mozilla Public License, version 2.0", "MPL-2.0"), ("unencumbered software", "Unlicense"),
        ):
            if sign in text:
                return short
    return "unknown"


def modules():
    # go.mod also names modules that only other operating systems or other modules' tests need.
    linked = subprocess.check_output(
        ["go", "list", "-deps", "-f", "{{with .Module}}{{.Path}}{{end}}", "."],
        cwd=f"{root}/deployment/temporal", env=os.environ | {"CGO_ENABLED": "0"}, text=True).split()
    for line in open(f"{root}/deployment/temporal/go.mod"):
        found = re.match(r"\t(\S+) (v\S+)", line)
        if found and found.group(1) in linked:
            yield found.group(1), found.group(2), licence_of_module(*found.groups())


def table(head, rows):
    lines = [f"| {head} | version | licence |", "|---|---|---|"]
    return "\n".join(lines + [f"| {name} | {version} | {licence} |" for name, version, licence in rows])


page = f"""# Dependencies

The third-party software that Backstay ships, with versions and licences. `scripts/dependencies.py` writes this page, and `DependenciesIT` fails when it is out of date. The libraries are shipped unmodified, so their notices are in the jar files, under `META-INF`.

To look for known vulnerabilities, see [SECURITY.md](../../SECURITY.md#known-vulnerabilities).

## Java libraries

{table("library", java())}

## Go modules of the Temporal server

{table("module", modules())}
"""
with open(f"{root}/docs/reference/dependencies.md", "w") as out:
    out.write(page)

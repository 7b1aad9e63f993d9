"""Generates the client of a language from a contract, and compiles its programs."""

import importlib.resources
import pathlib
import shutil
import sys

from Tests.System.Support.tools import require, run

HERE = pathlib.Path(__file__).parent
DEBIAN_GOPATH = "/usr/share/gocode"
ANNOTATIONS = "/usr/share/java/geronimo-annotation-1.3-spec.jar"


class Client:
    """Subclasses have `build`, and `command`, which gives the words that start a program."""

    def __init__(self, directory, contract, *options):
        """`options` are additional properties of OpenAPI Generator."""
        self.directory = directory
        self.contract = contract
        self.options = options
        self.build()

    def generate(self, generator, output, *words):
        require("java")
        properties = [f"--additional-properties={option}" for option in self.options]
        run("openapi-generator-cli", "generate", "--generator-name", generator,
            "--input-spec", self.contract, "--output", output, *words, *properties,
            cwd=self.directory)

    def copy(self, *names):
        for name in names:
            shutil.copy(HERE / name, self.directory)

    def run(self, program, *arguments):
        """The program's output. It finds `ca.crt` in its directory."""
        return run(*self.command(program), *arguments, cwd=self.directory,
                   NODE_EXTRA_CA_CERTS="ca.crt")


def go_environment(directory):
    """Lets Go find Debian's libraries, and the packages in `directory`/src, without a network."""
    require("go", f"{DEBIAN_GOPATH}/src/gopkg.in/validator.v2")
    return {"GO111MODULE": "off", "GOPATH": f"{directory}:{DEBIAN_GOPATH}"}


class Go(Client):
    def build(self):
        self.generate("go", "src/ember")
        for program in "tour", "replay":
            run("go", "build", "-o", program, HERE / f"{program}.go", cwd=self.directory,
                **go_environment(self.directory))

    def command(self, program):
        return [self.directory / program]


class TypeScript(Client):
    def build(self):
        self.generate("typescript-fetch", "ember-client")
        self.copy("tour.ts", "replay.ts")
        # TypeScript before 4.9 cannot follow the checks of types in the generated code.
        run("tsc", "--strict", "--noImplicitAny", "false", "--target", "es2020",
            "--module", "commonjs", "tour.ts", "replay.ts", cwd=self.directory)

    def command(self, program):
        return ["node", f"{program}.js"]


class Python(Client):
    def build(self):
        run("openapi-python-client", "generate", "--path", self.contract, "--meta", "none",
            "--output-path", "ember_client", "--fail-on-warning", cwd=self.directory)
        self.copy("tour.py", "replay.py")

    def command(self, program):
        return [sys.executable, f"{program}.py"]


class Java(Client):
    """Debian's Jackson lacks the module for `java.time`, so this uses the generator's own."""

    def build(self):
        require(ANNOTATIONS)
        self.generate("java", "ember-client", "--library", "native")
        generator = importlib.resources.files("openapi_generator_cli") / "openapi-generator.jar"
        self.class_path = f"classes:{generator}:{ANNOTATIONS}"
        run("javac", "-proc:none", "-encoding", "UTF-8", "-cp", self.class_path, "-d", "classes",
            *self.directory.glob("ember-client/src/main/**/*.java"), *HERE.glob("*.java"),
            cwd=self.directory)

    def command(self, program):
        return ["java", "-cp", self.class_path, program.capitalize()]

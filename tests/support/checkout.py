"""Makes a git repository of the working tree, so that a test also sees what has not been committed yet."""

import shutil
import subprocess

from tests.support.harness import REPOSITORY


def commit_a_copy(folder):
    """The new repository in `folder` has one commit, on the branch main. It has no history, like a shallow checkout."""
    def git(*words, cwd=folder):
        return subprocess.check_output(["git", "-c", "user.name=test", "-c", "user.email=test@example.org",
                                        "-c", "commit.gpgsign=false", *words], cwd=cwd, text=True)
    folder.mkdir()
    git("init", "--quiet", "--initial-branch=main")
    names = git(f"--git-dir={folder}/.git", "--work-tree=.", "ls-files", "-z", "--others", "--exclude-standard", cwd=REPOSITORY)
    for name in filter(None, names.split("\0")):
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(REPOSITORY / name, folder / name, follow_symlinks=False)
    git("add", "--all")
    git("commit", "--quiet", "--message=copy")
    return folder

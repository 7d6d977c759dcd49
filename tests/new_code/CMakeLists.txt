# check.py is `./dev lint-new`. Its test plants a mistake in each language.
anel_test(planted TIER full COMPILES PACKAGES lint-new)

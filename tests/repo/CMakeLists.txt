# Defines the suites that check the repository itself. cmake/Tests.cmake explains the arguments.
beachdb_suite(docs LINKS base NEEDS ${programs} TIERS release EXTRA site_test site_rules_test)
beachdb_suite(layering LINKS base TIERS release)
beachdb_suite(scripts NEEDS ${programs} TIERS release)

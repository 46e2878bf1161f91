// Package console tests the web console in Chromium, against brokers that run as processes. The tests run with GREGOR_BROWSER=1.
//
//	browser_test.go   the browser, and the checks of every page that it opens
//	clients_test.go   producers and members for the pages to show
//	tutorial_test.go  three brokers, of which one dies; -screenshots writes docs/console
//	topics_test.go    settings and records
//	large_test.go     3,000 topics: lists, the busiest topics, warnings and findings
//	deletion_test.go  deleting records
//	schemas_test.go   subjects, and records with schemas
//	container_test.go web.console=insecure
//	groups_test.go    all types of groups, resets, transactions
//	balance_test.go   plans and runs, and whose they are
//	security_test.go  logins, users, ACLs, quotas
//	hostile_test.go   markup in names and records; another site
//	scale_test.go     size and time of pages, with -partitions
package console

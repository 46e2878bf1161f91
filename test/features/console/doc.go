// Package console tests the web console in Chromium, against brokers that run as processes. The
// tests run with GREGOR_BROWSER=1.
//
//	make web
//
// Producers and group members give the pages something to show. The tests cover:
//
//   - the tutorial, in which one of three brokers dies (-screenshots writes docs/operate/console);
//   - topic settings, reading and deleting records, subjects, and records with schemas;
//   - searches, their pages and exports, which are also tested without a browser;
//   - all types of groups, offset resets and transactions;
//   - balancing plans and runs, and which user owns them;
//   - mirrors with their lag, errors and pauses;
//   - logins, users, ACLs, quotas and web.console=insecure;
//   - HTTPS, ZooKeeper mode and a separate schema registry;
//   - forms that arrive twice;
//   - markup in names and records, and requests from another site;
//   - lists, the busiest topics, warnings and findings with 3,000 topics;
//   - the size and load time of pages (-partitions sets the scale).
//
// A new test should open its pages with the browser in browser_test.go, which applies the common
// checks to every page.
package console

// Package pages builds the content of each console page, and implements the actions of its forms.
// Routes lists all pages and actions.
//
// Building a page must not change the cluster, because a page with live sections is rebuilt every
// second. An action is a POST to the URL of its page. If the action is refused, the page is shown
// again with the reason.
//
// The brokers authorize each request as the session's user. Some pages show or change things
// without a Kafka request, such as this node's own state or a rebalancing that runs in the
// background. These pages must first ask the brokers whether the user has permission. Destructive
// actions require the user to type a name as confirmation.
package pages

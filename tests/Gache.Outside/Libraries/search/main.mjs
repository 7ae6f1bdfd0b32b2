// Runs all programs in one process, which loads the libraries once. The argument is the server's URL.
await import('./agent-remembers-users.mjs');
await import('./agent-waits-for-approval.mjs');
await import('./cart-is-a-document.mjs');
await import('./chatbot-finds-passages.mjs');
await import('./orders-in-redis-om.mjs');

process.exit(); // the programs leave their connections open

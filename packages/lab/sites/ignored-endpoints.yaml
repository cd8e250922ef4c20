about: An imported Address Ignore with a prefix that contains the SNAT VIP.
capture: { filter: { ignoreEndpoints: [192.168.1.96/28] } }

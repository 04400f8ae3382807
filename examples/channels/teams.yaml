# An Adaptive Card in Microsoft Teams, by a workflow with the trigger "When a Teams webhook request
# is received". Let "Anyone" trigger it: its URL is the secret. It accepts a card before it posts it,
# so a failure to post shows only in the workflow's run history.
kind: json
url: ${secret:teams_url}
merge: true
body:
  type: message
  attachments:
    - contentType: application/vnd.microsoft.card.adaptive
      contentUrl: null
      content:
        type: AdaptiveCard
        version: "1.2"
        body:
          # A TextBlock would read what agents write as Markdown, links included; a TextRun does not.
          - type: RichTextBlock
            inlines: [{ type: TextRun, text: "{{ title }}", weight: Bolder }]
          - type: RichTextBlock
            inlines: [{ type: TextRun, text: "{{ text }}" }]
        actions:
          - { type: Action.OpenUrl, title: Open the review page, url: "{{ link }}" }
